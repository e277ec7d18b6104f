"""Times, durations and time zones: parsing, arithmetic and formatting."""
