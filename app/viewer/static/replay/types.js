// This module declares the data that app/viewer/replay produces. It contains no code.
//
// A position is a number of steps since the start of a scene. The events of step 3 happen at position 3. An event
// that has no sentence of its own, such as a read that reaches a replica, lies between two steps.

/**
 * @typedef {object} Replay
 * @property {string} title
 * @property {string[]} notes Limits of the recording, for the reader.
 * @property {Scene[]} scenes
 * @property {Source[]} sources
 */

/**
 * @typedef {object} Scene One act of a run.
 * @property {string} id
 * @property {number} act
 * @property {string} title
 * @property {string} label Its heading, such as "Naive version".
 * @property {"naive" | "full" | null} variant
 * @property {"quorum" | "primary-backup" | "eventual" | "causal" | "captioned" | "general"} view
 * @property {string | null} partner The id of the other variant's scene.
 * @property {[number, number][] | null} alignment The naive scene's steps, paired with those of its partner.
 * @property {{outcome: string, sentence: string} | null} verdict
 * @property {Lane[]} lanes
 * @property {[number, number][]} links The pairs of lanes that exchange messages.
 * @property {number} length The number of steps.
 * @property {{from: number, to: number, text: string}[]} witness The operations that prove a violation.
 * @property {number} focus The step that shows a violation best.
 * @property {number} lastOperation The step at which the last client operation begins.
 * @property {number[]} faults The steps at which faults begin.
 * @property {number} partLength The number of steps in each part.
 * @property {(Part | string)[]} parts A string is a StoredPart as compressed JSON in base64.
 * @property {boolean} [isOpening] Whether the act only sets a demo up.
 * @property {string[]} [failure] The lines of a failed test's message.
 * @property {Tree | string} [tree] Only the general view has it. A string is compressed JSON in base64.
 */

/**
 * @typedef {object} Tree
 * @property {boolean} observed Whether the states are known only from replies, as on real servers.
 * @property {Znode[]} znodes Each znode comes before its children.
 */

/**
 * @typedef {object} Znode
 * @property {string} name The last part of its path, with the slash.
 * @property {number} depth
 * @property {number | null} parent The index of its parent.
 * @property {boolean} named Whether the failure's message refers to it.
 * @property {ZnodeState[]} states
 * @property {Record<number, string>} reads For each step with a reply about it: that reply if it differs from the state, or "".
 */

/**
 * @typedef {object} ZnodeState What a znode holds from one step on.
 * @property {number} from
 * @property {"created" | "changed" | "deleted"} [change] Absent if only the doubt is new.
 * @property {string} [value] Absent if the znode does not exist.
 * @property {number} [version]
 * @property {string} [colour]
 * @property {string} [owner] The participant whose session keeps an ephemeral znode alive.
 * @property {string} [doubt] The possible effect of a write without a reply.
 */

/**
 * @typedef {object} Lane A participant, a disk or a znode.
 * @property {string} name
 * @property {"client" | "server" | "disk" | "znode"} kind
 * @property {number} row Its row in the cluster picture.
 * @property {number} lines The lines of text that its value needs.
 */

/**
 * @typedef {object} Part Everything that is needed to draw a range of steps.
 * @property {number} first The number of its first step.
 * @property {Step[]} steps
 * @property {State[][]} states For each lane, its states in order.
 * @property {Message[]} messages
 * @property {Operation[]} operations
 * @property {Record<number, Exchange>} exchanges
 */

/**
 * @typedef {object} StoredPart A part of a long scene, with tables in place of its long lists.
 * @property {number} first
 * @property {Table<Step>} steps
 * @property {Table<State>[]} states
 * @property {Table<Message>} messages
 * @property {Operation[]} operations
 * @property {StoredExchanges} exchanges
 */

/**
 * @typedef {object} StoredExchanges
 * @property {number[][]} rows For each exchange: its number, then the indexes of its title, its sources and each request.
 * @property {Exchange["title"][]} titles
 * @property {Exchange["sources"][]} sources
 * @property {Exchange["requests"]} requests
 */

/**
 * @template T
 * @typedef {object} Table A list of records, as replay/record_tables.py stores it.
 * @property {T[]} shared Groups of fields that several records have in common. They lack the fields in `columns`.
 * @property {number[]} rows For each record, the index of its shared fields.
 * @property {{[Name in keyof T]: T[Name][]}} columns For each of the other fields, its value in each record.
 */

/**
 * @typedef {object} Step
 * @property {string} text
 * @property {number} seconds The time since the start of the scene.
 * @property {string} kind
 * @property {number[]} [lanes] The lanes that the sentence is about.
 * @property {number[]} [exchanges] The exchanges that the sentence is about.
 */

/**
 * @typedef {object} State What a lane shows from one position on.
 * @property {number} from
 * @property {string} [value]
 * @property {string} [detail]
 * @property {string} [brief] A short form of the detail, for the diagram.
 * @property {string} [short] What the diagram shows if the value does not fit.
 * @property {string} [colour]
 * @property {string} [fault] Such as "crashed", "cut off" or "slow".
 * @property {boolean} [blocked] Whether its fault keeps it from sending and receiving.
 * @property {string} [host] The pod that keeps a replica available.
 * @property {string} [doubt] A value that it may hold instead, after a write without a reply.
 * @property {number[]} [cutFrom] The lanes that a partition keeps this lane from reaching.
 * @property {[string, string][]} [replies] The text and colour of each reply that a client has collected.
 */

/**
 * @typedef {object} Message
 * @property {number} source
 * @property {number} target
 * @property {number} sent
 * @property {number} ended
 * @property {"read" | "write" | "reply" | "watch"} kind
 * @property {string} label
 * @property {string} [colour]
 * @property {"lost" | "unknown" | "travelling"} [fate] Absent if the message arrived.
 * @property {boolean} [involved] Whether its operation is part of a violation.
 * @property {number} exchange
 */

/**
 * @typedef {object} Operation
 * @property {number} lane
 * @property {number} from
 * @property {number} to
 * @property {string} label
 * @property {string} [result] Its label once it has ended.
 * @property {string} [colour]
 * @property {string} [outcome]
 * @property {boolean} [involved] Whether it is part of a violation.
 * @property {number} [witness] Its number among the operations that prove a violation.
 */

/**
 * @typedef {object} Exchange The ZooKeeper requests behind a message and its reply.
 * @property {string} title
 * @property {[string, string][]} requests Each request and its result.
 * @property {number[]} sources Indexes into the replay's sources, innermost first.
 */

/**
 * @typedef {object} Source
 * @property {string} file
 * @property {number} line
 * @property {string} function
 * @property {string} code
 */

/**
 * @typedef {object} Options See docs/guides/replay.md.
 * @property {string | number} [scene]
 * @property {boolean} [compare]
 * @property {boolean} [compact]
 * @property {boolean} [diagram]
 * @property {boolean} [menu]
 * @property {boolean} [verdict]
 * @property {boolean} [autoplay]
 * @property {boolean} [loop]
 * @property {number} [speed]
 * @property {Place} [start]
 * @property {Place} [stopAt]
 * @property {(step: number, scene: Scene) => void} [onStep]
 * @property {() => void} [onEnd]
 */

/** @typedef {number | "start" | "witness" | "last-operation" | "end"} Place */

export {};
