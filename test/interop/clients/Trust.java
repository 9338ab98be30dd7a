import java.io.FileInputStream;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.util.concurrent.Callable;
import javax.net.ssl.X509TrustManager;
import org.apache.zookeeper.common.X509Util;
import org.apache.zookeeper.server.auth.X509AuthenticationProvider;
import org.eclipse.jetty.util.ssl.SslContextFactory;

/** Arguments: trust stores and client chains, each a list with commas. Prints whom Apache's two trust managers admit. */
public class Trust {
  static class Jetty extends SslContextFactory.Server {
    X509TrustManager trustManager(KeyStore store) throws Exception {
      return (X509TrustManager) getTrustManagers(store, null)[0];
    }
  }

  public static void main(String[] args) throws Exception {
    System.setProperty("zookeeper.ssl.trustStore.password", "secret");
    for (String store : args[0].split(",")) {
      System.setProperty("zookeeper.ssl.trustStore.location", store.equals("none") ? "" : store);
      report("client " + store, () -> new X509AuthenticationProvider().getTrustManager(), args[1]);
      report("admin " + store, () -> new Jetty().trustManager(X509Util.loadTrustStore(store, "secret", null)), args[1]);
    }
  }

  static void report(String title, Callable<X509TrustManager> load, String clients) throws Exception {
    StringBuilder line = new StringBuilder(title + ":");
    X509TrustManager manager;
    try {
      manager = load.call();
    } catch (Exception unusable) {
      System.out.println(line);
      return;
    }
    for (String client : clients.split(",")) {
      X509Certificate[] chain;
      try (FileInputStream in = new FileInputStream(client + ".chain")) {
        chain = CertificateFactory.getInstance("X.509").generateCertificates(in).toArray(new X509Certificate[0]);
      }
      try {
        manager.checkClientTrusted(chain, "EC");
        line.append(" " + client);
      } catch (Exception refused) {
        // Not listed.
      }
    }
    System.out.println(line);
  }
}
