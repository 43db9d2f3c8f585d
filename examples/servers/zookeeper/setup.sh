# Runs once for each node, and not for each seed.
# The server runs for a moment to fill an archive of its classes, from which it starts faster. It also works without one.
echo {node} > /var/lib/zookeeper/myid
timeout 2 java @java.args -XX:ArchiveClassesAtExit=classes.jsa org.apache.zookeeper.server.quorum.QuorumPeerMain zoo.cfg > /dev/null 2>&1
rm -rf /var/lib/zookeeper/version-2
