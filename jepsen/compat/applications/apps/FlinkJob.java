import java.io.FileWriter;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/** FlinkJob FILE appends 0, 1, 2 and so on to the file, and keeps its position in checkpoints. */
public class FlinkJob {
    public static void main(String[] args) throws Exception {
        var env = StreamExecutionEnvironment.getExecutionEnvironment().setParallelism(1).enableCheckpointing(1000);
        env.fromSequence(0, Integer.MAX_VALUE).map(number -> {
            try (var out = new FileWriter(args[0], true)) {
                out.write(number + "\n");
            }
            Thread.sleep(100);
            return number;
        }).print();
        env.execute("count");
    }
}
