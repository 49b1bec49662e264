"""The rules that tell an error's values from its cause.

Text that might name a cause, such as a quoted word, is kept unless a library is known to put a value there: an extra
group does less harm than retrying the wrong jobs.

Never change a released set. Add one with the next label to `RULE_SETS`. Each regex must take linear time, and must
avoid possessive quantifiers and atomic groups, so that all supported versions of Python agree on its matches.
"""

import re
from typing import Final

from glassraft.errors import BadArgument
from glassraft.jobqueue.error_patterns.matching import RuleSet, Substitution

_SQLALCHEMY: Final = (
    Substitution(r"(?s)\n(?:\[SQL: |\[parameters: |\(Background on this error at: ).*", ""),
    Substitution(r"(?s)\A(.{0,100}LookupError[:)] )'.*'(?= is not among the defined enum values)", r"\1*"),
)

_POSTGRESQL: Final = (
    Substitution(r"\nLINE \d+: .*\n +\^(?s:.*)", ""),  # A caret points into the statement.
    Substitution(r"(?s)\nDETAIL:  (?:Key \(|Failing row |Token |Process \d).*", ""),
    Substitution(r"(?s)\nCONTEXT:  (?:unnamed portal |JSON data).*", ""),
    Substitution(r'(?s)(invalid input (?:syntax for|value for enum) [\w .]{1,80}): ".*?(?=\nCONTEXT:  |\Z)', r"\1: *"),
    Substitution(r"(?s)(\nCONTEXT:  COPY [^:\n]*).*", r"\1"),  # The row follows the names of the table and column.
)

_DJANGO: Final = (
    # The value also decides which quotes surround the whole message.
    Substitution(r"""(['"])“[^“”]*” ((?:value|is not a valid) [^'"“]*)\1""", r"'* \2'"),
    Substitution(r"(' expected a number but got ).*", r"\1*"),
    Substitution(r"""(['"])Value .{1,300}? (is not a valid choice\.)\1""", r"'Value * \2'"),
    Substitution(r"(Select a valid choice\.) .{0,300}? (is not one of the available)", r"\1 * \2"),
    Substitution(r'"(Select a valid choice\. \* [a-z ]+\.)"', r"'\1'"),
)

_PYDANTIC_REASON: Final = r"\n  .{1,300} \[type="
"""The line below the path of a field, such as `items.0.price`."""
_REST_OF_PATH: Final = rf"(?:\.[\w.*-]{{1,80}})?{_PYDANTIC_REASON}"
_FIELD_NAME: Final = r"[A-Za-z_]+(?:\d\d?[A-Za-z_]*)?"
_PYDANTIC: Final = (
    # The values decide where a long message was cut off, so only its first six errors, of three lines each, count.
    Substitution(r"\A(?=(?s:.){1900})(.{0,100} validation errors for .*(?:\n.*){18})(?s:.*)", r"\1"),
    Substitution(r" validation error for ", " validation errors for "),
    Substitution(r"(?s), input_value=.{0,100}?, input_type=\w+\]", "]"),
    Substitution(r"\n    For further information visit .*", ""),
    Substitution(r"(  Input should be a valid [\w ]{1,30}|  Invalid JSON)[,:] .{1,200}(?= \[type=)", r"\1"),
    Substitution(r"(?s)(  Input tag )'.{0,300}?'(?= found using )", r"\1*"),
    # Indexes and IDs in a path
    Substitution(rf"([\n.])(?!{_FIELD_NAME}[.\n])[\w-]+(?={_REST_OF_PATH})", r"\1*"),
    # A nested name such as `user_7` is probably a dictionary's key, but only a field can be required.
    Substitution(rf"\.[A-Za-z_]+_\d+(?!\n  Field required)(?={_REST_OF_PATH})", ".*"),
)

_HOST_AND_PORT: Final = r"(?:\[[\w:.]+\]|[\w-]+(?:\.[\w-]+)*)(?::\d+)?"
_NEXT_FIELD: Final = r"[,;]\w+[=:]|[)\]]:|[|<>\u3002\uff0c\uff1a]"
"""Ends a URL in a line such as `url=https://a.org/b,status=503`. The escapes are East Asian punctuation."""
_URL_LOGIN: Final = rf'(?:(?!{_NEXT_FIELD})[^\s/?"])*@'
_URL_PATH: Final = rf"""[/?#](?:(?!{_NEXT_FIELD})[^\s"']|'(?![\s,)\]}}]|\Z))*"""
_HTTP: Final = (
    Substitution(r"\nFor more information check: https://.*", ""),  # httpx
    Substitution(rf"( with url: ){_URL_PATH}", r"\1*"),  # requests
    Substitution(rf"://(?:{_URL_LOGIN})?({_HOST_AND_PORT})(?:{_URL_PATH})?", r"://\1/*"),
)

_IPV6_ADDRESS: Final = r"(?:(?:[\da-f]{1,4}:){7}|[\da-f:]{0,30}::)[\da-f:]{1,30}"
_HOST_FORMS: Final = (
    r"\d{1,3}(?:\.\d{1,3}){3}",
    rf"\[?{_IPV6_ADDRESS}\]?",
    r"(?:[\w-]{1,63}\.){1,8}[a-z]+",
    r"[a-z][a-z_-]*(?:\d{1,3}(?:[_-][a-z]*\d{1,3})*[a-z_-]*)?",  # `cache1` or `eu1-db2`, but not a random ID
)
_ADDRESS: Final = rf"(?:{'|'.join(_HOST_FORMS)})(?!\.?[\w@+-])(?:(?::|', )\d+)?"

_STATUS: Final = r"[245]\.\d\.\d{1,3}|[45]\d\d\.\d\d?|-?\d{1,3}"  # SMTP and IIS have statuses with dots.
_STATUS_KEY: Final = r"(?:[\w-]+[_-]|exit|return)?(?:status|code)|\w+(?-i:Status|Code)"
_STATUS_LABEL: Final = rf"{_STATUS_KEY}|http(?:/[\d.]+)?|errno|error|signal|redirect response"
_NAME_LABEL: Final = r"column|(?:column|module) named|constraint|relation|table|field|keyword|attribute"
_RANDOM_ID: Final = r"[a-z]+\d+[a-z]+\d"
_HOST_LABEL: Final = r"host|host ?name|server at|connect(?:ing|ion)? to|connect call failed"
_LABELLED_CAUSES: Final = (
    rf"""(?:{_STATUS_LABEL})['":= ]{{1,4}}(?:{_STATUS})(?![\w-]|\.\d)""",
    r"response \[\d{3}\b",  # the repr of a response in requests and httpx
    r"""[45]\d\d(?= (?:client|server) error|, b['"])""",  # the status in requests and smtplib
    rf"""(?:{_NAME_LABEL})['": ]{{1,3}}(?!{_RANDOM_ID})[a-z_][a-z_.]*\d[\w.]*(?![\w.@-])""",
    r"constraint failed: [\w.]+(?:, \w+\.\w+)*",  # SQLite
    r"varying\(\d+\)",  # PostgreSQL names only the type of a column that is too short.
    rf"""(?:{_HOST_LABEL})['":=( ]{{1,4}}(?=[a-z.:_\[-]{{0,100}}\d){_ADDRESS}""",
)
_CAUSES: Final = (
    r"\A[a-z_][\w.]*(?:: \([a-z]\w*\.[a-z.]+\)|(?=:|\Z))",  # the exception's type, and the one that SQLAlchemy wraps
    rf"(?<![\w-])(?:{'|'.join(_LABELLED_CAUSES)})",
    rf"://{_ADDRESS}",
    r", port[= ]\d+",
    rf"'{_FIELD_NAME}': \[",  # a field in Django
    rf"\n[\w.*]+(?={_PYDANTIC_REASON})",
)
"""Text that names a cause although it may contain digits."""

_ID_IN_NAME: Final = r"(?<![A-Za-z\d])[\da-f]{8,}(?:[_-][\da-f]{4,})*(?![A-Za-z\d])|\d{4,}(?:[_-]\d+)*"
"""A hash, a UUID or a long number in the text that `_CAUSES` keeps, as in `import_4000`."""
_NOT_AN_ID: Final = rf"\A[\w.]+|{_IPV6_ADDRESS}|(?::|', |port[= ]|varying\()\d+"
"""The exception's type, an address, a port or a column's length."""

_WORD_CHARACTER: Final = r"[\w@/\\%+-]"
_WORD_PART: Final = rf"(?:\.?{_WORD_CHARACTER})"
_WORD_START: Final = rf"(?<!{_WORD_CHARACTER})(?<!{_WORD_CHARACTER}\.)(?={_WORD_CHARACTER})"
_SIGN_OF_VALUE: Final = rf"[/\\]|{_WORD_PART}*?\.?(?:[\d@]|/[\w-]*\.\w)"
"""Matches at the start of a number, an ID, an email address or a path."""
_VALUE: Final = rf"\?\w+=[\w&=%+.-]*|{_WORD_START}(?={_SIGN_OF_VALUE}){_WORD_PART}+"

_GENERAL: Final = (
    Substitution(r"[\x00-\x09\x0b-\x1f]", " "),
    Substitution(rf"(?P<keep>(?i:{'|'.join(_CAUSES)}))|{_VALUE}", "*"),
    Substitution(rf"(?P<keep>{_NOT_AN_ID})|{_ID_IN_NAME}", "*"),
    Substitution(r"\n +", " "),  # An indented line continues the one above, and counts as repeated only with it.
    Substitution(r"  +", " "),
    Substitution(r"""\*(?:[ ,:'"\n]*\*)+""", "*"),  # A list of any length is one value.
)

RULE_SETS: Final = (RuleSet(" [v2]", (*_SQLALCHEMY, *_POSTGRESQL, *_DJANGO, *_PYDANTIC, *_HTTP, *_GENERAL)),)
"""All sets, oldest first."""

_LABEL: Final = re.compile(r" \[v[0-9]+\]\Z")
"""No pattern of version 6 ends like this, because its rules would replace the word in the brackets."""


def find_rules(pattern: str) -> RuleSet | None:
    """Return the rules that made a pattern, or None for those of version 6. Raise `BadArgument` if they are unknown."""
    if not _LABEL.search(pattern):
        return None
    for rules in RULE_SETS:
        if pattern.endswith(rules.label):
            return rules
    raise BadArgument("this node does not know the rules of this error pattern: get the task's statistics again")


def remove_label(pattern: str) -> str:
    """Return a pattern as text for people to read."""
    return _LABEL.sub("", pattern)
