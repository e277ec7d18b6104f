"""The facts, steps and scripts that shut down, force off and start single guests."""
