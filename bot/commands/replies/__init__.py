"""Help pages, and what the pipeline adds to any reply: buttons, links, evidence and advice."""
