"""A second implementation of the metrics and the measures of events, for scripts/check-measures.

It follows the manual, and its only input is the tables of events. To keep it independent, change it
from the manual and never from the Rust code. If the manual leaves a rule open, state it there first.
"""
