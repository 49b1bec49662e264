"""The pattern of an error message: the message with `*` in place of each value, such as a number or an ID.

Errors with the same pattern are counted and retried together. matching.py applies a set of rules, rule_sets.py defines
the sets, and version_6.py has the fixed rules that preceded them.

A pattern ends with the label of the rules that made it, so it keeps its meaning on every node and in later releases.
The leader copies those rules into a bulk operation's command. A follower therefore does not have to know them, and new
rules need no state machine version.
"""
