"""Store each cluster's open measures and planned outage. See docs/development/open-measures.md."""
