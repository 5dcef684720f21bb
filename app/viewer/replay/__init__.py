"""This package turns a trace into the data of the replay viewer. It needs no browser.

    scene_building      builds a scene for each act, and the data of a whole replay
    act_splitting       divides a trace into acts, and gives each act its verdict
    request_exchanges   groups ZooKeeper requests into the messages that the viewer draws
    run_state           follows the znodes, disks, copies and faults from event to event
    storyboard          collects a scene's lanes, steps, states and messages
    base_view           tells an act step by step, as far as that is the same for every protocol
    quorum_view, primary_backup_view, eventual_view, causal_view
                        choose the lanes and the sentences for one protocol
    host_faults         finds out how the clients of a quorum notice that a host has failed
    general_view        does the same for a test, and for any other module
    znode_tree          collects the tree of znodes that the general view shows
    znode_choice        chooses the znodes that get a lane in that view
    captioned_view      shows the sentences and cards that a demo supplies itself
    fault_sentences     has the sentences about faults
    value_formatting    formats values and names for people, and chooses their colours
    scene_alignment     pairs a naive scene with a correct scene, step by step
    scene_packing       writes a scene as JSON data, in compressed parts if it is long
    record_tables       stores the long lists of such a part without repeating their fields

``static/replay/types.js`` describes the resulting data.
"""
