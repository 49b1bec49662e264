"""The order in which learners see a question's answer choices.

Authors tend to put the correct choice in the same place, so the order ignores the one in the file. It depends only on
the texts, so a whole class sees the same order. Links and scores identify a choice by its index in the file.
"""

import random
import re
from collections.abc import Sequence
from typing import Final

_REFERENCE_TO_ORDER_PATTERN: Final = re.compile(
    r"(?i:\b(?:the above|oben|obigen?)\b)|\b(?:[A-F] (?:and|n?or|und|oder|noch)|[Aa]nswer|[Cc]hoice|Antwort) [A-F]\b"
)
"""Pattern for words that make sense only in the author's order, such as "None of the above" and "Both A and B"."""


def order_choices(question: str, choices: Sequence[str], explanation: str) -> Sequence[int]:
    """Return the indexes of `choices` in display order: ascending if they are numbers, and otherwise shuffled."""
    indexes = range(len(choices))
    if any(_REFERENCE_TO_ORDER_PATTERN.search(text) for text in (*choices, explanation)):
        return tuple(indexes)
    numbered = [match for text in choices if (match := re.match(r"(\D*)\b(\d[\d,]*(?:\.\d+)?)", text))]
    values = [float(match[2].replace(",", "")) for match in numbered]
    if len({match[1] for match in numbered}) == 1 and len(set(values)) == len(choices):
        return sorted(indexes, key=lambda index: values[index])

    def rank(text: str) -> float:
        return random.Random(f"{text} {question}").random()

    # Choices with the same first word, such as "No:", stay together.
    return sorted(indexes, key=lambda index: (rank(choices[index].partition(" ")[0]), rank(choices[index])))
