// Imports a directory of Spring YAML files into a node in three layouts, and starts a Spring application for each
// application and profile in it. What the config client gets must equal what Spring reads from the files.

import java.net.URI;
import java.net.http.*;
import java.nio.file.*;
import java.util.*;
import java.util.stream.*;
import org.springframework.boot.*;
import org.springframework.boot.context.properties.bind.*;
import org.springframework.boot.env.*;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.core.env.*;
import org.springframework.core.io.*;

public class Probe {
    static final String ON_PROFILE = "spring.config.activate.on-profile";
    static final String URL = System.getenv("CONFMAN_URL"), KEY = System.getenv("CONFMAN_API_KEY");
    static int starts, compared, failures;

    static class Application {}

    public static void main(String[] arguments) throws Exception {
        Path directory = Path.of(arguments[0]).toAbsolutePath();
        Map<String, SortedSet<String>> profiles = load(directory);
        SortedSet<String> shared = profiles.remove("application");
        for (var application : profiles.entrySet()) {
            String name = application.getKey();
            var own = new TreeSet<>(application.getValue());
            own.addAll(shared == null ? Set.of() : shared);
            own.remove("default");
            var cases = new LinkedHashSet<>(List.of("default", "missing"));
            cases.addAll(own);
            if (!own.isEmpty()) cases.add(String.join(",", own));
            for (String active : cases) compare(directory, name, active);
        }
        rules();
        precedence();
        nestedKeys();
        mergedDocuments();
        System.out.printf("Spring Boot %s: %d starts, %d properties compared, %d failures%n",
                SpringBootVersion.getVersion(), starts, compared, failures);
        System.exit(failures == 0 && compared > 0 ? 0 : 1);
    }

    /** Imports the files whole, nested and flattened. Returns the profiles of each. */
    static Map<String, SortedSet<String>> load(Path directory) throws Exception {
        var profiles = new TreeMap<String, SortedSet<String>>();
        for (String root : List.of("whole", "nested", "flat")) {
            namespace("/team-a/" + root);
            namespace("/team-a/" + root + "/application");
        }
        for (Path file : Files.list(directory).filter(it -> it.toString().endsWith(".yml")).toList()) {
            String name = file.getFileName().toString().replaceFirst("\\.yml$", "");
            String below = name.equals("application") ? "" : "/" + name;
            importFile("/team-a/whole" + below, file, "--format raw");
            var documents = new TreeMap<String, StringJoiner>();
            int number = 0;
            for (var document : new YamlPropertySourceLoader().load(name, new FileSystemResource(file))) {
                String profile = Objects.toString(document.getProperty(ON_PROFILE), "");
                documents.computeIfAbsent(profile, it -> new StringJoiner(",")).add("" + ++number);
            }
            for (var it : documents.entrySet()) {
                String path = it.getKey().isEmpty() ? below : "/" + name + "/" + it.getKey().toLowerCase();
                String flags = "--numbers text --booleans boolean --document " + it.getValue();
                namespace("/team-a/nested/" + name);
                namespace("/team-a/flat/" + name);
                importFile("/team-a/nested" + path, file, flags);
                importFile("/team-a/flat" + path, file, flags + " --flatten . --arrays brackets");
            }
            documents.remove("");
            profiles.put(name, new TreeSet<>(documents.keySet()));
        }
        return profiles;
    }

    static void compare(Path directory, String name, String active) {
        var expected = properties(fromFiles(directory, name, active));
        // Unless it is told its profiles, the client first loads those of `default`, and keeps them as a fallback.
        var withFallback = new TreeMap<>(properties(fromFiles(directory, name, "default")));
        withFallback.putAll(expected);
        for (String layout : List.of("whole", "nested", "flat")) {
            String root = "team--a-" + layout, what = layout + " " + name + " " + active;
            String names = "--spring.cloud.config.name=" + (layout.equals("whole") ? "" : "application,") + name;
            compare(what, withFallback, properties(fromNode(root, name, active, names)));
            String told = "--spring.cloud.config.profile=" + active;
            compare(what + " (told)", expected, properties(fromNode(root, name, active, names, told)));
        }
    }

    static void compare(String what, Map<String, String> expected, Map<String, String> actual) {
        var names = new TreeSet<>(expected.keySet());
        names.addAll(actual.keySet());
        for (String name : names) check(what + ": " + name, expected.get(name), actual.get(name));
        compared += names.size();
    }

    record Pool(Integer maxSize, Integer minSize) {}

    record Route(String id, String uri) {}

    record Database(String host, Integer port, String user) {}

    record Settings(Database db, Pool pool, List<String> hosts, List<String> zones, List<String> tags,
            List<Route> routes, TreeMap<Integer, String> codes) {}

    /** Documents that are merged into one namespace bind as the file does with their profiles active. */
    static void mergedDocuments() throws Exception {
        var documents = new TreeMap<>(Map.of("prod", "1,2", "eu", "1,3", "prod,eu", "1,2,3"));
        namespace("/team-a/merged");
        for (String format : List.of("yml", "properties")) {
            Path file = Path.of("profiles/application." + format);
            for (var profiles : documents.entrySet()) {
                var expected = settings(start("app", profiles.getKey(), "--spring.cloud.config.enabled=false",
                        "--spring.config.location=file:" + file));
                for (String layout : List.of("", " --flatten .", " --flatten . --arrays brackets")) {
                    String name = "app" + starts, flags = "--document " + profiles.getValue() + layout;
                    importFile("/team-a/merged/" + name, file, flags);
                    check(file + " " + flags, expected, settings(fromNode("team--a-merged", name, "default")));
                    compared++;
                }
            }
        }
    }

    static Settings settings(Environment environment) {
        return Binder.get(environment).bind("app", Settings.class).get();
    }

    /** What has no counterpart in files: final keys, lists, labels and refusals. */
    static void rules() throws Exception {
        for (String path : List.of("/shop", "/shop/cart", "/shop/cart/prod")) namespace(path);
        call("PUT", "/config/shop/pool.max-size", "10");
        call("PATCH", "/config/shop/pool.max-size:meta", "{\"final\": true}");
        call("PUT", "/config/shop/hosts", "[\"a\", \"b\"]");
        call("PUT", "/config/shop/cart/prod/hosts", "[\"x\"]");
        call("PUT", "/config/shop/cart/prod/pool", "{\"maxSize\": 99, \"min\": 1}");
        var binder = Binder.get(fromNode("shop", "Cart", "prod", "--spring.cloud.config.label=feature/x,main"));
        check("final", 10, binder.bind("pool.max-size", Integer.class).get());
        check("beside final", 1, binder.bind("pool.min", Integer.class).get());
        check("list", List.of("x"), binder.bind("hosts", Bindable.listOf(String.class)).get());
        var legacy = fromNode("shop", "cart", "prod", "--spring.cloud.bootstrap.enabled=true", "--spring.config.import=");
        check("bootstrap", "1", legacy.getProperty("pool.min"));
        refused("None of labels", "shop", "typo", "prod");
        refused("None of labels", "shop-cart", "cart", "prod", "--spring.cloud.config.label=v2");
        refused("401", "shop", "cart", "prod", "--spring.cloud.config.password=wrong");
        call("PUT", "/config/shop/cart/application.yml", "\"a: b: c\"");
        refused("line 1 of /shop/cart/application.yml", "shop", "cart", "prod");
    }

    /** A nearer key beats an ancestor's profile file, wherever the import is declared and in every file format. */
    static void precedence() throws Exception {
        for (String path : List.of("/bank", "/bank/loan-api", "/bank/loan-api/prod")) namespace(path);
        call("PUT", "/config/bank/application-prod.yml",
                "\"{rate: 1, months: 1, pool.maxSize: 1, hosts: [a, b, c], city: Z\u00fcrich}\"");
        call("PUT", "/config/bank/application.yml", "\"{city: none, currency: CHF}\"");
        call("PUT", "/config/bank/loan-api/rate", "2");
        call("PUT", "/config/bank/loan-api/pool.max-size", "2");
        call("PUT", "/config/bank/loan-api/hosts", "[\"x\"]");
        call("PUT", "/config/bank/loan-api/prod/months", "3");
        checkPrecedence("import in an option", fromNode("bank", "loan-api", "prod"));

        // Spring Boot reorders profile-specific sources only when a file imports them.
        Path directory = Files.createTempDirectory("probe"), file = directory.resolve("application.yml");
        for (String profile : List.of("", "spring.cloud.config.profile: prod")) {
            Files.writeString(file, """
                    spring.config.import: configserver:%s/spring/bank
                    spring.cloud.config.password: ${CONFMAN_API_KEY}
                    %s
                    """.formatted(URL, profile));
            checkPrecedence("import in application.yml " + profile,
                    start("loan-api", "prod", "--spring.config.location=file:" + directory + "/"));
        }
        Files.delete(file);
        Files.delete(directory);

        for (String label : List.of("", "main/")) {
            for (String format : List.of("yml", "yaml", "json", "properties")) {
                String path = "/spring/bank/" + label + "loan-api-prod." + format;
                var body = new ByteArrayResource(send("GET", path, "", "X-API-Key", KEY).getBytes("UTF-8"));
                PropertySourceLoader loader =
                        format.equals("properties") ? new PropertiesPropertySourceLoader() : new YamlPropertySourceLoader();
                var environment = new StandardEnvironment();
                loader.load(path, body).forEach(environment.getPropertySources()::addFirst);
                checkPrecedence(path, environment);
            }
        }
    }

    /** Nested keys bind as values, lists and maps, and the nearer spelling wins. */
    static void nestedKeys() throws Exception {
        var keys = Map.of("/tree", "db/url=1 db/pool/size=10 ports/0=80 ports/1=81 errors/404=4",
                "/tree/app", "db.pool.size=7 ports/1=82 errors/500=5");
        for (String path : new TreeSet<>(keys.keySet())) {
            namespace(path);
            for (String pair : keys.get(path).replace("/", "%C2%A6").split(" ")) {
                call("PUT", "/config" + path + "/" + pair.split("=")[0], pair.split("=")[1]);
            }
        }
        var file = new StandardEnvironment();
        String yaml = send("GET", "/spring/tree/app-default.yml", "", "X-API-Key", KEY);
        new YamlPropertySourceLoader().load("file", new ByteArrayResource(yaml.getBytes("UTF-8")))
                .forEach(file.getPropertySources()::addFirst);
        for (var binder : List.of(Binder.get(fromNode("tree", "app", "default")), Binder.get(file))) {
            check("nested key", 1, binder.bind("db.url", Integer.class).orElse(null));
            check("nearer spelling", 7, binder.bind("db.pool.size", Integer.class).orElse(null));
            check("nested list", List.of(80, 82), binder.bind("ports", Bindable.listOf(Integer.class)).orElse(null));
            check("nested map", Map.of(404, 4, 500, 5),
                    binder.bind("errors", Bindable.mapOf(Integer.class, Integer.class)).orElse(null));
        }
    }

    static void checkPrecedence(String what, Environment environment) {
        var binder = Binder.get(environment);
        Map.of("rate", "2", "months", "3", "pool.max-size", "2", "city", "Z\u00fcrich", "currency", "CHF")
                .forEach((name, value) -> check(what + ": " + name, value, binder.bind(name, String.class).orElse(null)));
        check(what + ": hosts", List.of("x"), binder.bind("hosts", Bindable.listOf(String.class)).orElse(null));
    }

    static void refused(String message, String root, String name, String active, String... more) {
        try {
            fromNode(root, name, active, more);
            check("refusal", message, "started");
        } catch (RuntimeException error) {
            String said = NestedExceptionUtils.getMostSpecificCause(error).getMessage();
            check("refusal", message, said.contains(message) ? message : said);
        }
    }

    static ConfigurableEnvironment fromFiles(Path directory, String name, String active) {
        return start(name, active, "--spring.cloud.config.enabled=false", "--spring.config.name=application," + name,
                "--spring.config.location=file:" + directory + "/");
    }

    static ConfigurableEnvironment fromNode(String root, String name, String active, String... more) {
        String uri = URL + "/spring/" + root;
        var usual = Stream.of("--spring.config.import=configserver:" + uri, "--spring.cloud.config.uri=" + uri,
                "--spring.cloud.config.password=" + KEY, "--spring.cloud.config.fail-fast=true");
        return start(name, active, Stream.concat(usual, Stream.of(more)).toArray(String[]::new));
    }

    static ConfigurableEnvironment start(String name, String active, String... more) {
        // Of two values for one option, the later counts.
        var options = new LinkedHashMap<String, String>();
        Stream.concat(Stream.of("--spring.application.name=" + name), Stream.of(more))
                .forEach(it -> options.put(it.split("=")[0], it));
        if (!active.equals("default")) options.put("profiles", "--spring.profiles.active=" + active);
        var application = new SpringApplication(Application.class);
        application.setWebApplicationType(WebApplicationType.NONE);
        application.setBannerMode(Banner.Mode.OFF);
        starts++;
        try (var context = application.run(options.values().toArray(String[]::new))) {
            return context.getEnvironment();
        }
    }

    /** The winning value of each property that came from a file or from the node, with placeholders unresolved. */
    static Map<String, String> properties(ConfigurableEnvironment environment) {
        var found = new TreeMap<String, String>();
        for (var source : environment.getPropertySources()) {
            if (source instanceof OriginTrackedMapPropertySource it) {
                for (String name : it.getPropertyNames()) {
                    // `--flatten .` joins `[name]` with a dot, which binds the same.
                    found.putIfAbsent(name.replace(".[", "["), String.valueOf(it.getProperty(name)));
                }
            }
        }
        found.remove(ON_PROFILE);
        return found;
    }

    static void check(String what, Object expected, Object actual) {
        if (!Objects.equals(expected, actual)) {
            failures++;
            System.out.printf("%s: expected %s, got %s%n", what, expected, actual);
        }
    }

    static final Set<String> namespaces = new HashSet<>();

    static void namespace(String path) throws Exception {
        if (namespaces.add(path)) call("PUT", "/namespaces" + path, "{\"governance\": {\"inherit\": true}}");
    }

    static void importFile(String namespace, Path file, String flags) throws Exception {
        namespace(namespace);
        var command = new ArrayList<>(List.of(System.getenv("PLUGIN"), "import", namespace, "--from-file", "" + file));
        command.addAll(List.of((flags + " --credentials allow").split(" ")));
        var process = new ProcessBuilder(command).redirectErrorStream(true).start();
        String output = new String(process.getInputStream().readAllBytes());
        if (process.waitFor() != 0) throw new IllegalStateException(command + "\n" + output);
        String id = member("id", call("GET", "/publish-requests?state=PendingReview", ""));
        String digest = member("digest", call("GET", "/publish-requests/" + id, ""));
        String body = "{\"digest\": \"" + digest + "\"}";
        // Both sample users of the dev node approve.
        for (String user : send("GET", "/ui/config.json", "", "X-API-Key", KEY).split("\\{")) {
            if (!user.contains("\"token\"")) continue;
            String bearer = "Bearer " + member("token", user);
            send("POST", "/api/v1/publish-requests/" + id + "/approve", body, "Authorization", bearer);
        }
    }

    /** The first string member of that name. */
    static String member(String name, String json) {
        return json.split("\"" + name + "\":\"", 2)[1].split("\"", 2)[0];
    }

    static String call(String method, String path, String json) throws Exception {
        return send(method, "/api/v1" + path, json, "X-API-Key", KEY);
    }

    static String send(String method, String path, String json, String header, String credential) throws Exception {
        var request = HttpRequest.newBuilder(URI.create(URL + path))
                .headers(header, credential, "Content-Type", "application/json")
                .method(method, HttpRequest.BodyPublishers.ofString(json));
        var client = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
        var response = client.send(request.build(), HttpResponse.BodyHandlers.ofString());
        if (response.statusCode() > 201) throw new IllegalStateException(path + ": " + response.body());
        return response.body();
    }
}
