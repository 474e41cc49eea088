package mesoctl;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayInputStream;
import java.net.Socket;
import java.net.http.HttpClient;
import java.security.GeneralSecurityException;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.PKIXBuilderParameters;
import java.security.cert.TrustAnchor;
import java.security.cert.X509Certificate;
import java.util.HashSet;
import java.util.List;
import javax.net.ssl.CertPathTrustManagerParameters;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509ExtendedTrustManager;
import javax.net.ssl.X509TrustManager;

/**
 * Trusts only masters. The JDK's own check also accepts a certificate for the dialled IP address, which an agent's
 * certificate can have.
 */
final class MasterTrust extends X509ExtendedTrustManager {
    private static final String SERVER_NAME = "master.mesoctl.internal";
    private static final int DNS_NAME_TAG = 2;

    private final X509TrustManager chains;

    private MasterTrust(String pem) throws GeneralSecurityException {
        var anchors = new HashSet<TrustAnchor>();
        var input = new ByteArrayInputStream(pem.getBytes(UTF_8));
        for (var certificate : CertificateFactory.getInstance("X.509").generateCertificates(input)) {
            anchors.add(new TrustAnchor((X509Certificate) certificate, null));
        }
        var parameters = new PKIXBuilderParameters(anchors, null);
        parameters.setRevocationEnabled(false);
        // Masters present up to seven cross-signed CAs, and the default limit is five.
        parameters.setMaxPathLength(-1);
        var factory = TrustManagerFactory.getInstance("PKIX");
        factory.init(new CertPathTrustManagerParameters(parameters));
        chains = (X509TrustManager) factory.getTrustManagers()[0];
    }

    static void configure(HttpClient.Builder builder, String pem) throws GeneralSecurityException {
        var context = SSLContext.getInstance("TLS");
        context.init(null, new TrustManager[] {new MasterTrust(pem)}, null);
        var parameters = context.getDefaultSSLParameters();
        parameters.setServerNames(List.of(new SNIHostName(SERVER_NAME)));
        builder.sslContext(context).sslParameters(parameters);
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String type) throws CertificateException {
        chains.checkServerTrusted(chain, type);
        var names = chain[0].getSubjectAlternativeNames();
        if (names == null || !names.contains(List.of(DNS_NAME_TAG, SERVER_NAME))) {
            throw new CertificateException("the certificate is not for " + SERVER_NAME);
        }
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String type, Socket socket) throws CertificateException {
        checkServerTrusted(chain, type);
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String type, SSLEngine engine) throws CertificateException {
        checkServerTrusted(chain, type);
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String type) throws CertificateException {
        throw new CertificateException("this trust manager verifies only servers");
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String type, Socket socket) throws CertificateException {
        checkClientTrusted(chain, type);
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String type, SSLEngine engine) throws CertificateException {
        checkClientTrusted(chain, type);
    }

    @Override
    public X509Certificate[] getAcceptedIssuers() {
        return chains.getAcceptedIssuers();
    }
}
