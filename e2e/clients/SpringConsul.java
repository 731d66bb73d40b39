// Prints a namespace's values whenever Spring Cloud Consul's watch refreshes the environment.

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.cloud.context.environment.EnvironmentChangeEvent;

@EnableAutoConfiguration
public class SpringConsul {
    public static void main(String[] arguments) throws InterruptedException {
        var context = SpringApplication.run(SpringConsul.class, arguments);
        String nested = context.getEnvironment().resolvePlaceholders("${db.url} ${db.size}");
        if (!nested.equals("nested 7")) throw new IllegalStateException("wrong nested keys: " + nested);
        Runnable report = () ->
                System.out.println(context.getEnvironment().resolvePlaceholders("loaded ${city} ${burst} ${limit}"));
        context.addApplicationListener(event -> {
            if (event instanceof EnvironmentChangeEvent) report.run();
        });
        report.run();
        Thread.currentThread().join();
    }
}
