"""Tests of `build`. The directory has a longer name because pytest skips those named `build`."""
