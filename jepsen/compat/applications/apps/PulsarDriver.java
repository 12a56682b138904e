import java.util.*;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.*;

/** PulsarDriver URL creates topics, and stores each number as a message. */
public class PulsarDriver {
    public static void main(String[] args) throws Exception {
        PulsarClient pulsar = PulsarClient.builder().serviceUrl(args[0])
            .operationTimeout(200, TimeUnit.SECONDS).maxBackoffInterval(2, TimeUnit.SECONDS).build();

        // Pulsar retains only the messages that a subscription has yet to acknowledge.
        pulsar.newConsumer().topic("numbers").subscriptionName("retain").subscribe().close();

        // Deduplication needs a named producer that never gives up on a message.
        Producer<String> producer = pulsar.newProducer(Schema.STRING).topic("numbers").producerName("driver")
            .enableBatching(false).sendTimeout(0, TimeUnit.SECONDS).create();
        Driver.serve(Map.of(
            "create", topic -> {
                try (var first = pulsar.newProducer(Schema.STRING).topic(topic).create()) {
                    return first.send(topic);
                }
            },
            "write", producer::send,
            "read", unused -> {
                var numbers = new StringJoiner(" ");
                try (var reader = pulsar.newReader(Schema.STRING).topic("numbers")
                        .startMessageId(MessageId.earliest).create()) {
                    while (reader.hasMessageAvailable()) {
                        numbers.add(reader.readNext().getValue());
                    }
                }
                return numbers;
            }));
    }
}
