"""Evidence, through the site and the command."""
