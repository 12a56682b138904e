import static java.nio.file.StandardOpenOption.READ;

import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.FileInfo;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.StateMachineStorage;
import org.apache.ratis.statemachine.TransactionContext;
import org.apache.ratis.statemachine.impl.BaseStateMachine;
import org.apache.ratis.statemachine.impl.SimpleStateMachineStorage;
import org.apache.ratis.statemachine.impl.SingleFileSnapshotInfo;
import org.apache.ratis.util.LifeCycle;
import org.apache.ratis.util.MD5FileUtil;

/** The state machine: a map whose own snapshots are atomic and durable, so that a loss is the library's. */
final class Store extends BaseStateMachine {
  private static final boolean SYNC_RECEIVED = "1".equals(System.getenv("RATIS_SYNC"));

  private final SimpleStateMachineStorage snapshots = new SimpleStateMachineStorage();
  private final Map<String, String> values = new HashMap<>();
  private Path received;

  @Override
  public StateMachineStorage getStateMachineStorage() {
    return snapshots;
  }

  @Override
  public void initialize(RaftServer server, RaftGroupId group, RaftStorage storage) throws IOException {
    super.initialize(server, group, storage);
    snapshots.init(storage);
    received = storage.getStorageDir().getTmpDir().toPath();
    reinitialize();
  }

  /** Ratis calls this when it has received a snapshot, before it replaces the older ones. */
  @Override
  public void pause() {
    if (SYNC_RECEIVED) {
      syncReceived();
    }
    if (getLifeCycleState() == LifeCycle.State.RUNNING) {
      getLifeCycle().transition(LifeCycle.State.PAUSING);
      getLifeCycle().transition(LifeCycle.State.PAUSED);
    }
  }

  private void syncReceived() {
    try (var paths = Files.walk(received)) {
      for (Path path : paths.toList()) {
        sync(path);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public void reinitialize() throws IOException {
    getLifeCycle().startAndTransition(this::restore, IOException.class);
  }

  private synchronized void restore() throws IOException {
    SingleFileSnapshotInfo latest = snapshots.loadLatestSnapshot();
    if (latest == null) {
      return;
    }
    File file = latest.getFile().getPath().toFile();
    if (latest.getFile().getFileDigest() != null) { // a crash may have preceded the digest of a whole file
      MD5FileUtil.verifySavedMD5(file, MD5FileUtil.computeMd5ForFile(file));
    }
    values.clear();
    for (String line : Files.readAllLines(file.toPath())) {
      String[] pair = line.split(" ");
      values.put(pair[0], pair[1]);
    }
    setLastAppliedTermIndex(latest.getTermIndex());
  }

  @Override
  public synchronized long takeSnapshot() throws IOException {
    TermIndex applied = getLastAppliedTermIndex();
    Path file = snapshots.getSnapshotFile(applied.getTerm(), applied.getIndex()).toPath();
    Path unfinished = file.resolveSibling("unfinished");
    Files.write(unfinished, values.entrySet().stream().map(e -> e.getKey() + " " + e.getValue()).toList());
    sync(unfinished);
    Files.move(unfinished, file, StandardCopyOption.ATOMIC_MOVE);
    FileInfo info = new FileInfo(file, MD5FileUtil.computeAndSaveMd5ForFile(file.toFile()));
    sync(file.getParent());
    snapshots.updateLatestSnapshot(new SingleFileSnapshotInfo(info, applied));
    return applied.getIndex();
  }

  private static void sync(Path path) throws IOException {
    try (FileChannel channel = FileChannel.open(path, READ)) {
      channel.force(true);
    }
  }

  @Override
  public synchronized CompletableFuture<Message> applyTransaction(TransactionContext transaction) {
    var entry = transaction.getLogEntry();
    String response = apply(entry.getStateMachineLogEntry().getLogData().toStringUtf8().split(" "));
    updateLastAppliedTermIndex(entry.getTerm(), entry.getIndex());
    return CompletableFuture.completedFuture(Message.valueOf(response));
  }

  private String apply(String[] request) {
    String type = request[0];
    String key = request[1];
    if (type.equals("write")) {
      values.put(key, request[2]);
      return "ok";
    }
    if (!values.containsKey(key)) {
      return "20 the key does not exist";
    }
    if (type.equals("read")) {
      return "ok " + values.get(key);
    }
    return values.replace(key, request[2], request[3]) ? "ok" : "22 the key has another value";
  }
}
