"""`guest restore`: restore a backup as an isolated copy, or in place of a guest that is gone."""
