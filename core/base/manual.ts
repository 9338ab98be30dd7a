/** The places in the manual that messages, alerts and tests refer to. test/docs/links.test.ts checks that each exists. */

export interface Place {
  /** Relative to the package's root. */
  readonly page: string;
  /** A heading of the page. Without one, the place is the top of the page. */
  readonly section?: string;
}

export const TOPICS = {
  tutorial: { page: "docs/start/tutorial.md" },
  runbooks: { page: "docs/runbooks/README.md" },
  notServing: { page: "docs/runbooks/not-serving.md" },
  refusals: { page: "docs/runbooks/not-serving.md", section: "Members that refuse each other" },
  admission: { page: "docs/runbooks/not-serving.md", section: "A server that is not admitted" },
  missedReconfig: { page: "docs/runbooks/not-serving.md", section: "A member that has missed a reconfig" },
  lostQuorum: { page: "docs/runbooks/lost-quorum.md" },
  saveWrites: { page: "docs/runbooks/lost-quorum.md", section: "Save the writes at stake" },
  afterLoss: { page: "docs/runbooks/lost-quorum.md", section: "After a loss" },
  earlierLogs: { page: "docs/runbooks/lost-quorum.md", section: "If the logs are an earlier copy" },
  missingLogs: { page: "docs/runbooks/lost-quorum.md", section: "If members find no logs" },
  automaticRecovery: { page: "docs/runbooks/lost-quorum.md", section: "Automatic recovery" },
  lostAddresses: { page: "docs/runbooks/lost-quorum.md", section: "If the lost voters' addresses are gone too" },
  twoEnsembles: { page: "docs/runbooks/two-ensembles.md" },
  browseMember: { page: "docs/runbooks/two-ensembles.md", section: "Browse the data of a waiting member" },
  offlineRestore: { page: "docs/runbooks/offline-restore.md" },
  emptyMember: { page: "docs/runbooks/offline-restore.md", section: "Empty a member" },
  damagedData: { page: "docs/runbooks/damaged-data.md" },
  repairFromLeader: { page: "docs/runbooks/damaged-data.md", section: "Repair from the leader" },
  repairStandalone: { page: "docs/runbooks/damaged-data.md", section: "Repair a standalone server" },
  repairEpochFile: { page: "docs/runbooks/damaged-data.md", section: "Repair an epoch file" },
  digestMismatch: { page: "docs/runbooks/damaged-data.md", section: "A digest mismatch" },
  removedFiles: { page: "docs/runbooks/removed-files.md" },
  unrepairedFiles: { page: "docs/runbooks/removed-files.md", section: "If the server cannot repair its files" },
  restoreWhileRunning: { page: "docs/runbooks/removed-files.md", section: "A restore under a running server" },
  fullDisk: { page: "docs/runbooks/resources.md", section: "A full disk" },
  fixedVolume: { page: "docs/runbooks/resources.md", section: "If the volume cannot grow" },
  memory: { page: "docs/runbooks/resources.md", section: "Memory" },
  fullTree: { page: "docs/runbooks/resources.md", section: "A full tree" },
  fileDescriptors: { page: "docs/runbooks/resources.md", section: "File descriptors" },
  sequenceCounters: { page: "docs/runbooks/resources.md", section: "Sequence counters" },
  epochs: { page: "docs/runbooks/resources.md", section: "Epochs" },
  slowRequests: { page: "docs/runbooks/slow-requests.md" },
  waitingWriters: { page: "docs/runbooks/overload.md", section: "Writers wait" },
  droppedLearners: { page: "docs/runbooks/overload.md", section: "A member is dropped" },
  repeatedElections: { page: "docs/runbooks/overload.md", section: "Elections repeat" },
  keptFiles: { page: "docs/runbooks/kept-files.md" },
  browseCopy: { page: "docs/runbooks/kept-files.md", section: "Browse the copy" },
  kindsOfKeptFiles: { page: "docs/runbooks/kept-files.md", section: "Kinds of kept files" },
  undo: { page: "docs/runbooks/undo.md" },
  undoDelete: { page: "docs/runbooks/undo.md", section: "Bring back deleted nodes" },
  undoAcl: { page: "docs/runbooks/undo.md", section: "Undo a wrong ACL" },
  undoLogin: { page: "docs/runbooks/undo.md", section: "Log in" },
  undoSet: { page: "docs/runbooks/undo.md", section: "Go back to an earlier state" },
  emptyPod: { page: "docs/runbooks/kubernetes.md", section: "Empty a member" },
  lateMount: { page: "docs/runbooks/lost-quorum.md", section: "If a disk was mounted under a running member" },
  unmountedDisk: { page: "docs/runbooks/lost-quorum.md", section: "If a disk is not mounted" },
  lostPods: { page: "docs/runbooks/kubernetes.md", section: "Recover from a lost quorum" },
  restorePods: { page: "docs/runbooks/kubernetes.md", section: "Restore a backup" },

  production: { page: "docs/operate/production.md" },
  sampleConfig: { page: "docs/operate/production.md", section: "Sample zoo.cfg" },
  newEnsemble: { page: "docs/operate/production.md", section: "Start a new ensemble" },
  apacheCharset: { page: "docs/operate/migration.md", section: "Paths in another charset" },
  containers: { page: "docs/operate/containers.md" },
  restartPods: { page: "docs/operate/kubernetes-systemd.md", section: "Apply a change" },
  containerLogins: { page: "docs/operate/containers.md", section: "Logins" },
  security: { page: "docs/operate/security.md" },
  unprotectedIds: { page: "docs/operate/security.md", section: "Who may join" },
  superUser: { page: "docs/operate/security.md", section: "ACLs and the super user" },
  quorumTls: { page: "docs/operate/security.md", section: "Turn on TLS between members" },
  sessionPasswords: { page: "docs/operate/security.md", section: "Session passwords" },
  expiringCertificates: { page: "docs/operate/security.md", section: "Certificates that expire" },
  monitoring: { page: "docs/operate/monitoring.md" },
  adminPaths: { page: "docs/operate/monitoring.md", section: "Who sees paths" },
  exitCodes: { page: "docs/operate/monitoring.md", section: "Logs, signals and exit codes" },
  saveBackup: { page: "docs/operate/backup.md", section: "Save a backup" },
  restoreBackup: { page: "docs/operate/backup.md", section: "Restore a backup" },
  restoreOnApache: { page: "docs/operate/backup.md", section: "Restore on Apache's servers" },
  backupAccess: { page: "docs/operate/backup.md", section: "Access" },
  copyFiles: { page: "docs/operate/backup.md", section: "Copy the files of a running server" },
  membership: { page: "docs/operate/membership.md" },
  replaceMember: { page: "docs/operate/membership.md", section: "Replace a member" },
  addMember: { page: "docs/operate/membership.md", section: "Add or remove a member" },
  reconfig: { page: "docs/operate/membership.md", section: "Add or remove a member by reconfig" },

  firstEnsemble: { page: "docs/start/first-ensemble.md" },
  apacheChanges: { page: "docs/testing/apache.md", section: "What changes" },
  chaos: { page: "docs/testing/chaos.md" },
  chaosExclusion: { page: "docs/testing/chaos.md", section: "Mutual exclusion" },
  controlApi: { page: "docs/testing/chaos.md", section: "The control API" },
  torture: { page: "docs/testing/torture.md" },
  undetectedLosses: { page: "docs/reference/data-loss.md", section: "What the members cannot detect" },
} as const;

export type Topic = keyof typeof TOPICS;

/** For a message: `"A full disk" in docs/runbooks/resources.md`. */
export function cite(topic: Topic): string {
  const { page, section }: Place = TOPICS[topic];
  return section === undefined ? page : `"${section}" in ${page}`;
}

/** For Markdown and alerts: `docs/runbooks/resources.md#a-full-disk`. */
export function linkTo(topic: Topic): string {
  const { page, section }: Place = TOPICS[topic];
  return section === undefined ? page : `${page}#${anchorOf(section)}`;
}

/** As GitHub forms it. */
export function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replaceAll(/[^\w -]/g, "")
    .replaceAll(" ", "-");
}

/** For a clone that runs from its sources, and lacks a file that only the build writes. */
export function needsBuild(subject: string): string {
  return `${subject} needs the build; run "npm run build" in the clone of Vivarium`;
}
