"""Every source of ads behind the same seam."""
