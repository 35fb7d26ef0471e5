"""The fenced write of an archive page. Start at `page_write`."""
