import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.time.Instant;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.springframework.boot.Banner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.WebApplicationType;

/**
 * The Spring Boot application of `make rollouts`. Spring Cloud Config's client reads MODE once, at start-up, with the
 * address, token and CA that `onboard --reader` provides. It logs like e2e/clients/application, exits at once if the mode
 * begins with "exit-after", and otherwise opens port 8080 for the readiness probe.
 */
public class Application {
    public static void main(String[] arguments) throws Exception {
        useConfman();
        var application = new SpringApplication(Application.class);
        application.setWebApplicationType(WebApplicationType.NONE);
        application.setBannerMode(Banner.Mode.OFF);
        var environment = application.run(arguments).getEnvironment();
        var mode = environment.getProperty("MODE", "unset");
        System.out.println(Instant.now() + " mode " + mode);
        if (mode.startsWith("exit-after")) {
            System.out.println(Instant.now() + " exit");
            System.exit(1);
        }
        try (var probes = new ServerSocket(8080)) {
            while (true) {
                probes.accept().close();
            }
        }
    }

    private static void useConfman() throws Exception {
        var url = System.getenv("CONFMAN_URL");
        if (url == null) {
            System.setProperty("spring.cloud.config.enabled", "false");
            return;
        }
        var token = Files.readString(Path.of(System.getenv("CONFMAN_TOKEN_FILE")));
        System.setProperty("spring.config.import", "configserver:" + url + "/spring/teams");
        System.setProperty("spring.cloud.config.headers.authorization", "Bearer " + token.strip());
        var authorities = System.getenv("CONFMAN_CA_FILE");
        if (authorities != null) {
            trust(Path.of(authorities));
        }
    }

    private static void trust(Path authorities) throws Exception {
        var store = KeyStore.getInstance(KeyStore.getDefaultType());
        store.load(null, null);
        try (var file = Files.newInputStream(authorities)) {
            for (var certificate : CertificateFactory.getInstance("X.509").generateCertificates(file)) {
                store.setCertificateEntry("authority-" + store.size(), certificate);
            }
        }
        var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(store);
        var context = SSLContext.getInstance("TLS");
        context.init(null, trust.getTrustManagers(), null);
        SSLContext.setDefault(context);
    }
}
