"""The fix for a cluster with one link names a link number that is free."""

import pytest

from bot.cluster.conf.lint.links import one_link
from bot.cluster.conf.parser import parse


@pytest.mark.parametrize(("used", "free"), [(0, 1), (1, 0), (2, 1)])
def test_the_suggested_link_is_not_the_one_in_use(used, free):
    nodes = "".join(f"node {{\nname: pve0{n}\nring{used}_addr: 10.0.1.{n}\n}}\n" for n in (1, 2))
    (issue,) = one_link(parse(f"nodelist {{\n{nodes}}}\n"))
    assert f"`ring{free}_addr`" in issue.fix.render("en")
