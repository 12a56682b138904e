import java.util.*;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.*;

/** Creates tables of two regions, and stores each number as a row. */
public class HbaseDriver {
    public static void main(String[] args) throws Exception {
        Connection hbase = ConnectionFactory.createConnection();
        Admin admin = hbase.getAdmin();
        Table table = hbase.getTable(TableName.valueOf("numbers"));
        byte[] family = {'f'};
        Driver.serve(Map.of(
            "create", name -> {
                admin.createTable(TableDescriptorBuilder.newBuilder(TableName.valueOf(name))
                    .setColumnFamily(ColumnFamilyDescriptorBuilder.of(family)).build(), new byte[][] {{'3'}});
                return admin.getRegions(TableName.valueOf(name)).size();
            },
            "write", number -> {
                table.put(new Put(number.getBytes()).addColumn(family, null, number.getBytes()));
                return "ok";
            },
            "read", unused -> {
                var numbers = new StringJoiner(" ");
                table.getScanner(family).forEach(row -> numbers.add(new String(row.value())));
                return numbers;
            }));
    }
}
