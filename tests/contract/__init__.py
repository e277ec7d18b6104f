"""Tests that hold the demo's simulated nodes and the lab's nodes to the same recorded facts."""
