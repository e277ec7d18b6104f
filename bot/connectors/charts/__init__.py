"""Pictures: drawn of a plain value in a short-lived process of its own, so that their library costs `serve` nothing."""
