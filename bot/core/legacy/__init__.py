"""What earlier releases stored, as pure functions from old values to current ones.

A decoder calls its function here, so that other code sees only the current form. Every function also accepts a
current value, and leaves it as it is. Users' databases hold these forms for good, so never remove a case.
"""
