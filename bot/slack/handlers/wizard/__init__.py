"""The form of `wizard`: from hosts that stand alone to the `build` line that asks for approval."""
