"""How names, times and links appear on pages. Start at `template_globals`."""
