import java.util.Set;
import redis.clients.jedis.*;

/** A writer (../writer.ts) with Jedis. */
class JedisWriter {
  static UnifiedJedis connect(String mode, HostAndPort address) {
    // A write that times out is sent again, so a busy machine must not reach the timeout.
    var config = DefaultJedisClientConfig.builder().timeoutMillis(10_000).build();
    return switch (mode) {
      case "cluster" -> new JedisCluster(Set.of(address), config, 5, java.time.Duration.ofSeconds(10));
      case "sentinel" -> new JedisSentineled("mymaster", config, Set.of(address), config);
      default -> new JedisPooled(address, config);
    };
  }

  public static void main(String[] args) throws InterruptedException {
    var client = connect(args[0], new HostAndPort(args[1], Integer.parseInt(args[2])));
    for (int n = 0; !System.out.checkError(); n++) {
      try {
        client.rpush(args[3] + "{" + n % 4 + "}", String.valueOf(n));
        System.out.println("ok " + n);
      } catch (RuntimeException error) {
        System.out.println("error " + n + " " + error.getMessage());
      }
      Thread.sleep(20);
    }
  }
}
