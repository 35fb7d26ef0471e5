"""Template helpers for names, times, links, costs and charts. Start at `template_globals`."""
