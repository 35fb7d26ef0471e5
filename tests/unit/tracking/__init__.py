"""Brand words, phrases, moves and their sentences."""
