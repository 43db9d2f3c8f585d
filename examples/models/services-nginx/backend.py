"""Answers each POST without a body after 200 ms."""

import asyncio


async def answer(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    await reader.readuntil(b"\r\n\r\n")
    await asyncio.sleep(0.2)
    writer.write(b"HTTP/1.0 200 OK\r\n\r\n")
    writer.close()


async def main() -> None:
    await (await asyncio.start_server(answer, "0.0.0.0", 8080)).serve_forever()


asyncio.run(main())
