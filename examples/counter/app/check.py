"""The health check of the web server. It fails unless the server accepts connections."""

import socket

socket.create_connection(("127.0.0.1", 8000)).close()
