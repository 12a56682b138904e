import java.util.*;
import org.apache.spark.api.java.*;

/** SparkDriver MASTERS runs jobs that add up 1,000 copies of a number. */
public class SparkDriver {
    static JavaSparkContext spark;

    public static void main(String[] args) {
        spark = new JavaSparkContext(args[0], "sum");
        Driver.serve(Map.of(
            "sum", number -> spark.parallelizeDoubles(Collections.nCopies(1000, Double.valueOf(number)), 2)
                .sum().longValue(),
            "resubmit", unused -> {
                spark.stop();
                spark = new JavaSparkContext(args[0], "sum");
                return spark.sc().applicationId();
            }));
    }
}
