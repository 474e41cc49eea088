import java.io.FileWriter;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.TopicPartitionInfo;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The brokers' health check, and the writer and reader of a topic with one partition. */
public class Client {
  static final String TOPIC = "written";
  static final Map<String, Object> CONFIG = Map.of(
      "bootstrap.servers", "kafka-0:9092,kafka-1:9092,kafka-2:9092",
      // A machine without power sends no reset, and the default timeouts are 30 s and 10 s.
      "request.timeout.ms", 3000,
      "socket.connection.setup.timeout.ms", 2000);

  public static void main(String[] args) throws Exception {
    System.setProperty("org.slf4j.simpleLogger.defaultLogLevel", "error");
    switch (args[0]) {
      case "in-sync" -> System.exit(isInSync(Integer.parseInt(System.getenv("NODE_ID"))) ? 0 : 1);
      case "write" -> write();
      case "read" -> read();
      case "leader" -> printLeader();
      default -> throw new IllegalArgumentException(args[0]);
    }
  }

  /** Returns whether the broker is registered, and is an in-sync replica of all its partitions. */
  static boolean isInSync(int broker) throws Exception {
    try (var admin = Admin.create(CONFIG)) {
      return has(admin.describeCluster().nodes().get(), broker)
          && partitions(admin).stream().allMatch(one -> !has(one.replicas(), broker) || has(one.isr(), broker));
    }
  }

  static boolean has(Collection<Node> nodes, int id) {
    return nodes.stream().anyMatch(node -> node.id() == id);
  }

  static List<TopicPartitionInfo> partitions(Admin admin) throws Exception {
    var topics = admin.describeTopics(admin.listTopics().names().get()).allTopicNames().get();
    return topics.values().stream().flatMap(topic -> topic.partitions().stream()).toList();
  }

  static void printLeader() throws Exception {
    try (var admin = Admin.create(CONFIG)) {
      System.out.println(partitions(admin).get(0).leader().id());
    }
  }

  /** Writes five numbers a second, and records those that all in-sync replicas have acknowledged. */
  static void write() throws Exception {
    try (var admin = Admin.create(CONFIG)) {
      if (partitions(admin).isEmpty()) admin.createTopics(List.of(new NewTopic(TOPIC, 1, (short) 3))).all().get();
    }
    var config = new HashMap<>(CONFIG);
    config.put("acks", "all");
    try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
        var record = new FileWriter("/records/kafka", true)) {
      for (int id = 1; ; id++) {
        try {
          producer.send(new ProducerRecord<>(TOPIC, String.valueOf(id))).get();
          record.append(id + " " + System.currentTimeMillis() + "\n").flush();
        } catch (ExecutionException error) {
          System.err.println(error);
        }
        Thread.sleep(200);
      }
    }
  }

  static void read() {
    var partition = new TopicPartition(TOPIC, 0);
    try (var consumer = new KafkaConsumer<>(CONFIG, new StringDeserializer(), new StringDeserializer())) {
      consumer.assign(List.of(partition));
      consumer.seekToBeginning(List.of(partition));
      long end = consumer.endOffsets(List.of(partition)).get(partition);
      while (consumer.position(partition) < end)
        consumer.poll(Duration.ofSeconds(1)).forEach(record -> System.out.println(record.value()));
    }
  }
}
