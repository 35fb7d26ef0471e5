"""What ads say, without servers."""
