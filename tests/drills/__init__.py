"""Outage drills: faults and a tired operator against the real pipeline, judged by the simulator's true state."""
