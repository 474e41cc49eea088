"""The temporary key of a session."""

from datetime import UTC, datetime, timedelta

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import rsa

from .worker import IsolatedSecurity

_NAME = "dask-internal"
# The certificate of `Security.temporary` is valid from the current second, so an agent whose clock is behind rejects it.
_MAX_CLOCK_SKEW = timedelta(days=1)
_VALIDITY = timedelta(days=365)


def create_security() -> tuple[IsolatedSecurity, str]:
    """Return TLS settings in which all parties use one new key, and the PEM text of its certificate and that key."""
    key = rsa.generate_private_key(public_exponent=65537, key_size=2048)
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, _NAME)])
    now = datetime.now(UTC)
    certificate = (
        x509.CertificateBuilder()
        .subject_name(name)
        .issuer_name(name)
        .add_extension(x509.SubjectAlternativeName([x509.DNSName(_NAME)]), critical=False)
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - _MAX_CLOCK_SKEW)
        .not_valid_after(now + _VALIDITY)
        .sign(key, hashes.SHA256())
    )
    pem = serialization.Encoding.PEM
    files = {
        "cert": certificate.public_bytes(pem).decode(),
        "key": key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()).decode(),
    }
    settings = {f"tls_{role}_{kind}": files[kind] for role in ("client", "scheduler", "worker") for kind in files}
    security = IsolatedSecurity(require_encryption=True, tls_ca_file=files["cert"], **settings)
    return security, files["cert"] + files["key"]
