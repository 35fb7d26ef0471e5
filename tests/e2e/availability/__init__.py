"""The product on the servers that people have, and while those fail over."""
