"""Integration tests of the session service. They know nothing of quorate. SERVERS lists the replicas: host:port,host:port."""

import os
import time
import unittest
from http.client import HTTPConnection

SERVERS = os.environ["SERVERS"].split(",")
NEAREST = "localhost:8080"


def call(server: str, method: str, path: str, body: str = "") -> tuple[int, str]:
    """Return the status and the body. The status is 0 if the server does not answer."""
    connection = HTTPConnection(server, timeout=0.5)
    try:
        connection.request(method, path, body)
        response = connection.getresponse()
        return response.status, response.read().decode()
    except OSError:
        return 0, ""
    finally:
        connection.close()


class Sessions(unittest.TestCase):
    def log_in(self, user: str) -> str:
        status, token = call(NEAREST, "POST", "/sessions", user)
        self.assertEqual(status, 201)
        return f"/sessions/{token}"

    def expect_everywhere(self, sessions: list[str], expected: int, seconds: float) -> None:
        deadline = time.monotonic() + seconds
        for server in SERVERS:
            for session in sessions:
                while (status := call(server, "GET", session)[0]) != expected and time.monotonic() < deadline:
                    time.sleep(0.5)
                self.assertEqual(status, expected, f"GET {server}{session}")

    def test_login(self) -> None:
        self.expect_everywhere([self.log_in("ada")], 200, seconds=1)

    def test_logout(self) -> None:
        sessions = []
        for user in ["ada", "bob", "cyd", "dan"]:
            sessions.append(self.log_in(user))
            time.sleep(1)
            self.assertEqual(call(NEAREST, "DELETE", sessions[-1])[0], 204)
        self.expect_everywhere(sessions, 401, seconds=5)


if __name__ == "__main__":
    unittest.main()
