"""People press the buttons that they see, and that changes nothing."""

from tests.drills.drill import play


def test_everybody_presses_in_every_kind_of_view():
    drill = play(
        "3 delegates; hang 200; type guest shutdown 200; approve; run; delegate guest backup 200; look; unplug pve03; review; look"
    )
    pressers = {name for topic, name in drill.statistics if topic == "buttons pressed by"}
    views = {name for topic, name in drill.statistics if topic == "buttons seen in"}
    assert pressers >= {"alice", "bob", "dana"}
    assert views >= {"card", "thread reply", "direct message", "reply", "Home", "the alert"}


def test_presses_leave_no_trace():
    drill = play("3; type guest reboot 200")
    requests = drill.deployment.bot.requests
    before = drill.request, requests.events(drill.request_id)
    drill.play("look")
    assert drill.statistics["buttons pressed by", "bob"] >= 2  # Approve and Deny
    assert (drill.request, requests.events(drill.request_id)) == before


def test_request_of_a_renamed_cluster_is_not_offered_again():
    drill = play("3; type guest reboot 200; rename; look")
    cards = drill.deployment.receive_messages()
    assert {button.action_id for card in cards for button in card.buttons} == {"form/plan"}
