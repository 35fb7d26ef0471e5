"""Pages, deployment files and sabotages fit the code that they name."""
