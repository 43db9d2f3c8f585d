"""Laws that the numbers of every protocol must obey. They need no expected value."""
