"""The fenced write of an archive page."""
