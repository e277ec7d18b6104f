"""Several guests in one request. Each keeps the checks, steps and result that it would have alone."""
