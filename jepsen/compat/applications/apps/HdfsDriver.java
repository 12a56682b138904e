import java.util.*;
import org.apache.hadoop.fs.*;
import org.apache.hadoop.hdfs.HdfsConfiguration;

/** Stores each number in a file of its own. */
public class HdfsDriver {
    public static void main(String[] args) throws Exception {
        FileSystem fs = FileSystem.get(new HdfsConfiguration());
        Driver.serve(Map.of(
            "write", number -> {
                try (var out = fs.create(new Path("/numbers/" + number))) {
                    out.writeUTF(number);
                }
                return "ok";
            },
            "read", unused -> {
                var numbers = new StringJoiner(" ");
                for (FileStatus file : fs.listStatus(new Path("/numbers"))) {
                    try (var in = fs.open(file.getPath())) {
                        numbers.add(in.readUTF());
                    }
                }
                return numbers;
            }));
    }
}
