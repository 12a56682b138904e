import java.util.*;
import org.apache.dubbo.config.*;
import org.apache.dubbo.config.bootstrap.DubboBootstrap;

/** DubboNode REGISTRY PORT is a provider that returns its port. Without PORT it is a consumer. */
public class DubboNode {
    public interface Service {
        String port();
    }

    public record Provider(String port) implements Service {}

    public static void main(String[] args) {
        boolean provides = args.length > 1;
        var application = new ApplicationConfig(provides ? "provider" : "consumer");
        application.setQosEnable(false);
        var dubbo = DubboBootstrap.getInstance().application(application).registry(new RegistryConfig(args[0]));

        if (provides) {
            var service = new ServiceConfig<Service>();
            service.setInterface(Service.class);
            service.setRef(new Provider(args[1]));
            service.setWarmup(1);
            dubbo.protocol(new ProtocolConfig("dubbo", Integer.parseInt(args[1]))).service(service).start();
            System.out.println("provider is up");
            dubbo.await();
        } else {
            var reference = new ReferenceConfig<Service>();
            reference.setInterface(Service.class);
            reference.setTimeout(60000);
            dubbo.reference(reference).start();
            Driver.serve(Map.of("call", unused -> reference.get().port()));
        }
    }
}
