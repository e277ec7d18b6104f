"""Tests of the project as a whole: documentation, packaging, scripts and source conventions."""
