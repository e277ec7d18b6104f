"""Keep the record of open measures in line with what the nodes show. See docs/development/open-measures.md."""
