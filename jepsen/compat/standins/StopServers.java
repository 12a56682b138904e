import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Stops the servers that a test leaves behind. Its shutdown() does not reach another process, and
 * the tests that expect a failure do not call it.
 */
public class StopServers implements AfterEachCallback {
    public void afterEach(ExtensionContext test) {
        ProcessHandle.current().children().forEach(server -> {
            server.destroyForcibly();
            server.onExit().join();
        });
    }
}
