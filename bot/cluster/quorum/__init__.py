"""Quorum status, vote arithmetic and the QDevice."""
