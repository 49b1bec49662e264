"""The conversion of an annotated value to JSON and back, with pydantic. It knows nothing of tasks or jobs.

Start with value_codec.py. value_changes.py checks that a value arrives unchanged, and unset_fields.py preserves which
fields were set. The other modules support these. Only model_marks.py can be imported without pydantic.
"""
