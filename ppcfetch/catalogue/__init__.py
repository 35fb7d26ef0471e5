"""What is stored about domains, advertisers and ads, as pages and commands read it.

Start at `reader`.
"""
