"""Shows without quorate that pycrdt leaves an update pending although all updates have arrived."""

import pycrdt

updates: list[bytes] = []
writer = pycrdt.Doc(client_id=1)
written = writer.get("text", type=pycrdt.Text)
subscription = writer.observe(lambda event: updates.append(event.update))
for position, letter in (0, "a"), (0, "b"), (2, "c"), (0, "d"):
    written.insert(position, letter)

reader = pycrdt.Doc(client_id=2)
read = reader.get("text", type=pycrdt.Text)
# "c" leaves a gap for "b". "d" waits for "b", which arrives last.
for index in 0, 2, 3, 1:
    reader.apply_update(updates[index])

assert str(read) == str(written), f"the writer has {written}, but the reader has {read}"
