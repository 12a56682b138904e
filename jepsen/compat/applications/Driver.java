import java.util.Map;
import java.util.Scanner;

/** Serves lines of "ID COMMAND ARGUMENT" from standard input, and exits at the first error. */
public class Driver {
    public interface Command {
        Object run(String argument) throws Exception;
    }

    public static void serve(Map<String, Command> commands) {
        try (Scanner in = new Scanner(System.in)) {
            while (in.hasNextLine()) {
                String[] words = in.nextLine().split(" ", 3);
                System.err.println("driver response " + words[0] + ": " + commands.get(words[1]).run(words[2]));
            }
        } catch (Throwable error) {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        }
    }
}
