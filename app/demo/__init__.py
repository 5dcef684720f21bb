"""This package contains the tours, and everything that a tour or a course module's demo runs on.

The tours:
    tours                  one tour for each script; its acts are functions
    causal                 the demo of causal consistency, which has no script
    eventual_replicas      the participants of the eventual tour
    primary_backup_group   the participants of the primary-backup tour
    quorum_replicas        the participants of the quorum tour
    client_processes       runs the quorum tour's workload in separate processes
    client_links           gives each of those processes its own links to the replicas

What an act works with:
    stage                  the harness that every act receives
    participants           a participant, which runs in this process or in a worker
    actor                  the session, link and role behind a participant, into which faults are injected
    workload               concurrent clients, and the report of their outcomes
    nemesis                injects random faults during a workload
    waiting                waits for conditions, and measures time
    console_output         prints the acts and the verdict
    captions               tells an act's replay in the words of its protocol

A run from its command line to its exit status:
    demo_run               parses the options, runs the acts and checks the history
    options                the command line
    eventual_live_option, quorum_watch_option, timeline_option, trace_option
                           implement --live, --watch, --timeline and --trace
    lost_connections       notices a connection that is lost without an injected fault
    result_report          the last line or the JSON object, and the exit status

Live workers as participants:
    pod_client             chooses the workers, sends them requests and receives their reports
    remote_participants    the proxies through which an act controls them
    pod_traces             adds their events to the run's trace
    worker_service         the other end, which runs in each worker
"""
