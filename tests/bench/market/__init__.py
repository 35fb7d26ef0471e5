"""Play a market through the product, and compare what its e-mails and report say with the truth.

`agency.py` plays, `pictures.py` stands in for OCR, `rows.py` reads what a person is shown, and
`score.py` judges that.
"""
