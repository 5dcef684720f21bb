// From docs/reference/glossary.md: python -m docs.generate.glossary_terms
export const WORDS = {
  "ACK": "An acknowledgement. In primary-backup replication, the backup sends an ACK to confirm that it has saved the data to its own disk.",
  "chunk_size": "The setting that says how many rows of an image, or lines of a text, belong to one task.",
  "epoch": "A number that increases whenever the primary or the backup changes. It is used to reject requests from an old primary.",
  "linearizable": "Every operation appears to take effect at one instant between its call and its response. A read therefore never returns a value older than a write that completed before the read began. Writes that overlap may count in either order, but all clients see the same order.",
  "naive version": "A simple form of a protocol. It works in the basic case, but can give wrong results when operations overlap or processes fail.",
  "pod": "The smallest unit that Kubernetes runs: one or more containers that share a network address. In this project, each worker runs in its own pod.",
  "R": "The number of replicas that must respond to a read.",
  "W": "The number of replicas that must acknowledge a write.",
};
