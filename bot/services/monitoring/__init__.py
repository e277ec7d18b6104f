"""Background observation of clusters: health snapshots, incidents and checks after a change."""
