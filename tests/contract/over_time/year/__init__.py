"""A simulated year: the product on real servers, judged by a plain model."""
