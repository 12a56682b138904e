import java.io.BufferedReader;
import java.io.File;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.grpc.GrpcConfigKeys;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.storage.RaftStorage.StartupOption;
import org.apache.ratis.util.SizeInBytes;
import org.apache.ratis.util.TimeDuration;

/**
 * A key-value server on Apache Ratis: Server ID DIR SNAPSHOT-COUNT HOST,PEER-PORT,CLIENT-PORT...
 *
 * <p>A connection carries one request, "read KEY", "write KEY VALUE" or "cas KEY FROM TO". The
 * response is "ok", with the value of a read, or one of Maelstrom's error codes and a text. Every
 * request goes through the log, and a follower forwards it to the leader once.
 */
public final class Server {
  private static final RaftGroupId GROUP = RaftGroupId.valueOf(new UUID(0, 1));
  private static final String FORWARDED = ">";
  private static final int TIMEOUT_MILLIS = 2000;

  private record Member(String host, int peerPort, int clientPort) {
    InetSocketAddress clientAddress() {
      return new InetSocketAddress(host, clientPort);
    }
  }

  private final List<Member> members = new ArrayList<>();
  private final Member self;
  private final RaftServer raft;

  public static void main(String[] args) {
    try {
      new Server(args).listen();
    } catch (Throwable e) {
      e.printStackTrace();
      Runtime.getRuntime().halt(1); // the library's threads would keep the process alive
    }
  }

  private Server(String[] args) throws IOException {
    List<RaftPeer> peers = new ArrayList<>();
    for (String arg : List.of(args).subList(3, args.length)) {
      String[] parts = arg.split(",");
      members.add(new Member(parts[0], Integer.parseInt(parts[1]), Integer.parseInt(parts[2])));
      peers.add(RaftPeer.newBuilder().setId("" + members.size()).setAddress(parts[0] + ":" + parts[1]).build());
    }
    RaftPeerId id = RaftPeerId.valueOf(args[0]);
    File dir = new File(args[1]);
    self = member(id);
    raft = RaftServer.newBuilder()
        .setServerId(id)
        .setGroup(RaftGroup.valueOf(GROUP, peers))
        .setProperties(settings(dir, Integer.parseInt(args[2])))
        .setStateMachine(new Store())
        .setOption(new File(dir, GROUP.getUuid().toString()).exists() ? StartupOption.RECOVER : StartupOption.FORMAT)
        .build();
    raft.start();
  }

  private Member member(RaftPeerId id) {
    return members.get(Integer.parseInt(id.toString()) - 1);
  }

  private RaftProperties settings(File dir, int snapCount) {
    RaftProperties p = new RaftProperties();
    RaftServerConfigKeys.setStorageDir(p, List.of(dir));
    GrpcConfigKeys.Server.setPort(p, self.peerPort());

    // An election must outlast the steps that the harness holds.
    RaftServerConfigKeys.Rpc.setTimeoutMin(p, TimeDuration.valueOf(1500, TimeUnit.MILLISECONDS));
    RaftServerConfigKeys.Rpc.setTimeoutMax(p, TimeDuration.valueOf(3000, TimeUnit.MILLISECONDS));

    // Frequent snapshots, and small segments that are purged at once, make a laggard get a snapshot.
    RaftServerConfigKeys.Snapshot.setAutoTriggerEnabled(p, true);
    RaftServerConfigKeys.Snapshot.setAutoTriggerThreshold(p, snapCount);
    RaftServerConfigKeys.Snapshot.setRetentionFileNum(p, 2);
    RaftServerConfigKeys.Log.setPurgeUptoSnapshotIndex(p, true);
    RaftServerConfigKeys.Log.setPurgeGap(p, snapCount);
    RaftServerConfigKeys.Log.setSegmentSizeMax(p, SizeInBytes.valueOf("8KB"));
    RaftServerConfigKeys.Log.setPreallocatedSize(p, SizeInBytes.valueOf("8KB"));
    return p;
  }

  private void listen() throws IOException {
    try (ServerSocket listener = new ServerSocket()) {
      listener.setReuseAddress(true);
      listener.bind(self.clientAddress());
      while (true) {
        Socket connection = listener.accept();
        new Thread(() -> serve(connection)).start();
      }
    }
  }

  private void serve(Socket connection) {
    try (connection) {
      writeLine(connection, respond(readLine(connection)));
    } catch (Exception e) {
      // Without a response, the client reports an unknown outcome.
    }
  }

  private String respond(String request) throws Exception {
    RaftPeerId leader = raft.getDivision(GROUP).getInfo().getLeaderId();
    if (raft.getId().equals(leader)) {
      return submit(request.replace(FORWARDED, ""));
    }
    if (leader == null || request.startsWith(FORWARDED)) {
      return "11 no leader is known";
    }
    try (Socket connection = new Socket()) {
      connection.setSoTimeout(TIMEOUT_MILLIS);
      connection.connect(member(leader).clientAddress(), TIMEOUT_MILLIS / 2);
      writeLine(connection, FORWARDED + request);
      return readLine(connection);
    }
  }

  private String submit(String request) throws Exception {
    RaftClientRequest write = RaftClientRequest.newBuilder()
        .setClientId(ClientId.randomId())
        .setCallId(1)
        .setServerId(raft.getId())
        .setGroupId(GROUP)
        .setType(RaftClientRequest.writeRequestType())
        .setMessage(Message.valueOf(request))
        .build();
    RaftClientReply reply = raft.submitClientRequestAsync(write).get(TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
    if (!reply.isSuccess()) {
      return "13 " + reply.getException().getClass().getSimpleName();
    }
    return reply.getMessage().getContent().toStringUtf8();
  }

  private static String readLine(Socket connection) throws IOException {
    return Objects.requireNonNull(new BufferedReader(new InputStreamReader(connection.getInputStream())).readLine());
  }

  private static void writeLine(Socket connection, String line) throws IOException {
    connection.getOutputStream().write((line + "\n").getBytes());
  }
}
