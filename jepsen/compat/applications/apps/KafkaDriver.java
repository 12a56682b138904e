import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

/** KafkaDriver BROKERS creates topics of two partitions, and stores each number as a message. */
public class KafkaDriver {
    public static void main(String[] args) {
        Map<String, Object> config = Map.of("bootstrap.servers", args[0], "acks", "all");
        var admin = Admin.create(config);
        var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
        var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        var partitions = List.of(new TopicPartition("numbers", 0), new TopicPartition("numbers", 1));
        Driver.serve(Map.of(
            "brokers", unused -> admin.describeCluster().nodes().get().size(),
            "create", nameAndReplicas -> {
                String[] words = nameAndReplicas.split(" ");
                return admin.createTopics(List.of(new NewTopic(words[0], 2, Short.parseShort(words[1])))).all().get();
            },
            "write", number -> producer.send(new ProducerRecord<>("numbers", number, number)).get(),
            "read", unused -> {
                consumer.assign(partitions);
                consumer.seekToBeginning(partitions);
                var ends = consumer.endOffsets(partitions);
                var numbers = new StringJoiner(" ");
                while (partitions.stream().anyMatch(p -> consumer.position(p) < ends.get(p))) {
                    consumer.poll(Duration.ofSeconds(1)).forEach(message -> numbers.add(message.value()));
                }
                return numbers;
            }));
    }
}
