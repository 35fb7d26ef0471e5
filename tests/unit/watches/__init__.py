"""How searches are divided among watches."""
