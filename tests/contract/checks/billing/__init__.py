"""What checks cost, and who pays."""
